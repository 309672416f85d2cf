#include "client/terminal/json_printer.h"

#include "common/shown_text.h"
#include "common/utf8.h"

namespace cairn::client {

JsonPrinter::~JsonPrinter() { out_ << ShownJson(writer_->text()) << '\n'; }

void JsonPrinter::Bytes(std::string_view bytes) {
  IsUtf8(bytes) ? writer_->String(bytes) : writer_->BeginObject().Name("base64").Base64(bytes).EndObject();
}

void JsonPrinter::Field(std::string_view name, std::string_view bytes) {
  writer_->Name(name);
  Bytes(bytes);
}

void JsonPrinter::Tree(std::string_view name, const Json& value) {
  writer_->Name(name).Raw(value.dump(-1, ' ', false, Json::error_handler_t::replace));
}

// It comes after an element, so the new writer must put a comma before the next one.
void JsonPrinter::Flush() {
  out_ << ShownJson(writer_->text());
  writer_ = std::make_unique<JsonWriter>();
  writer_->Raw("");
}

}  // namespace cairn::client
