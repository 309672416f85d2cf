"""Lists protobuf definitions as lines, so that every incompatible change removes a line.

The lines cover the wire (numbers and types) and what users' programs and JSON contain (names, language options).
A field that is no longer wanted stays, with `deprecated = true`.
"""

import os
import pathlib
import subprocess
import tempfile

from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorSet

ROOT = pathlib.Path(__file__).resolve().parents[2]
PUBLIC = ("proto/cairn/v1", "proto/etcd", "proto/grpc")
INTERNAL = ("proto/internal",)
# These options decide where generated code is, and what it is called.
LANGUAGE_OPTIONS = (
    "go_package",
    "java_package",
    "java_multiple_files",
    "csharp_namespace",
    "objc_class_prefix",
    "php_namespace",
    "ruby_package",
)
SINCE_OPTION = 50001  # The number of `since` and `value_since` in proto/internal/options.proto.
HOLDS_OPTION = 50002
LONGEST_LISTED_RANGE = 100


def compile_protos(folders, root=ROOT):
    """Returns the FileDescriptorSet of the folders, with comments."""
    files = sorted(str(path.relative_to(root)) for folder in folders for path in (root / folder).glob("*.proto"))
    with tempfile.NamedTemporaryFile() as out:
        command = [os.environ.get("CAIRN_PROTOC", "protoc"), "-I.", "--include_source_info"]
        subprocess.run([*command, f"--descriptor_set_out={out.name}", *files], cwd=root, check=True)
        return FileDescriptorSet.FromString(pathlib.Path(out.name).read_bytes())


def types(file):
    """Yields ("message" or "enum", full name, descriptor) for each type of a file, nested ones too."""

    def inside(scope, messages, enums):
        for enum in enums:
            yield "enum", f"{scope}.{enum.name}", enum
        for message in messages:
            yield "message", f"{scope}.{message.name}", message
            yield from inside(f"{scope}.{message.name}", message.nested_type, message.enum_type)

    return inside(file.package, file.message_type, file.enum_type)


def since(element):
    """Returns the feature level in the options of a field or an enum value, or None."""
    return _option(element, SINCE_OPTION)


def type_name(field):
    """Returns the full name of a field's message or enum with a leading dot, or "". Bytes can hold a message."""
    held = _option(field, HOLDS_OPTION)
    return f".cairn.internal.{held.decode()}" if held else field.type_name


def _option(element, wanted):
    # Python does not know the extensions, so this reads the options' wire format.
    data = iter(element.options.SerializeToString())

    def varint():
        number = 0
        for position, byte in enumerate(data):
            number |= (byte & 0x7F) << (7 * position)
            if byte < 0x80:
                return number
        return None

    while (tag := varint()) is not None:
        number, wire_type = divmod(tag, 8)
        size = 0 if wire_type == 0 else varint() if wire_type == 2 else {1: 8, 5: 4}[wire_type]
        value = varint() if wire_type == 0 else bytes(next(data) for _ in range(size))
        if number == wanted:
            return value
    return None


def describe(files):
    """Returns the set of lines for a FileDescriptorSet."""
    return {line for file in files.file for line in _describe_file(file)}


def _describe_file(file):
    yield f"file {file.name} package {file.package} syntax {file.syntax}"
    for option in LANGUAGE_OPTIONS:
        if file.options.HasField(option):
            yield f"option {file.name} {option} = {getattr(file.options, option)}"
    for service in file.service:
        yield f"service {file.package}.{service.name}"
        for method in service.method:
            takes = ("stream" if method.client_streaming else "") + method.input_type
            returns = ("stream " if method.server_streaming else "") + method.output_type
            yield f"call {file.package}.{service.name}.{method.name}({takes}) returns {returns}"
    for kind, name, descriptor in types(file):
        yield f"{kind} {name}"
        elements = descriptor.field if kind == "message" else descriptor.value
        for element in elements:
            if kind == "message":
                yield from _describe_field(name, descriptor, element)
            else:
                yield f"value {name}.{element.name} = {element.number}"
            if (level := since(element)) is not None:
                yield f"since {name}.{element.name} = {level}"
        yield from (f"reserved {name} {what}" for what in _reserved(kind, descriptor, elements))


def _describe_field(scope, message, field):
    kind = type_name(field) or FieldDescriptorProto.Type.Name(field.type).removeprefix("TYPE_").lower()
    if field.label == FieldDescriptorProto.LABEL_REPEATED:
        kind = f"repeated {kind}"
    elif field.proto3_optional:
        kind = f"optional {kind}"
    elif field.HasField("oneof_index"):
        yield f"oneof {scope}.{field.name} in {message.oneof_decl[field.oneof_index].name}"
    yield f"field {scope}.{field.name} = {field.number} {kind} json {field.json_name}"


def _reserved(kind, descriptor, elements):
    """Returns the reserved names and numbers that nothing uses."""
    reserved = set(descriptor.reserved_name)
    for span in descriptor.reserved_range:
        # The end of a range is exclusive in a message and inclusive in an enum.
        numbers = range(span.start, span.end + (kind == "enum"))
        reserved.update(numbers if len(numbers) <= LONGEST_LISTED_RANGE else [f"{numbers[0]} to {numbers[-1]}"])
    return reserved - {element.name for element in elements} - {element.number for element in elements}
