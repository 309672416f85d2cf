#include "server/wire/http/message_writer.h"

#include <array>
#include <limits>
#include <memory>
#include <random>
#include <string>

#include "common/utf8.h"
#include "google/protobuf/util/json_util.h"
#include "gtest/gtest.h"
#include "proto/cairn/v1/access.pb.h"
#include "proto/cairn/v1/admin.pb.h"
#include "proto/cairn/v1/config.pb.h"
#include "proto/cairn/v1/events.pb.h"
#include "proto/cairn/v1/overview.pb.h"
#include "proto/cairn/v1/registry.pb.h"
#include "proto/cairn/v1/xds.pb.h"
#include "proto/cairn/v1/zookeeper.pb.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::server {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

std::string Written(const Message& message, JsonForm form = JsonForm::kCairn) {
  return WriteMessageJson(*message.GetDescriptor(), message.SerializeAsString(), form).value_or("malformed");
}

std::string Printed(const Message& message, JsonForm form = JsonForm::kCairn) {
  google::protobuf::util::JsonPrintOptions options;
  options.always_print_primitive_fields = form == JsonForm::kCairn;
  options.preserve_proto_field_names = form == JsonForm::kEtcd;
  std::string json;
  EXPECT_TRUE(google::protobuf::util::MessageToJsonString(message, &json, options).ok());
  return json;
}

void FillRandomly(Message& message, std::minstd_rand& random, int depth);

void AddRandomValue(Message& message, const FieldDescriptor* field, std::minstd_rand& random, int depth) {
  constexpr std::array<int64_t, 5> kNumbers = {0, 1, -7, 300, std::numeric_limits<int64_t>::min()};
  constexpr std::array<double, 7> kDoubles = {
      0, 0.1, 1.0 / 3, -2.5e-9, 1e21, 100, std::numeric_limits<double>::infinity()};
  constexpr std::array<const char*, 3> kTexts = {"", "plain", "gr\xc3\xbc\"n"};
  const int64_t number = kNumbers.at(random() % kNumbers.size());
  const google::protobuf::Reflection& of = *message.GetReflection();
  const auto put = [&](auto set, auto add, auto value) {
    field->is_repeated() ? (of.*add)(&message, field, value) : (of.*set)(&message, field, value);
  };
  using Reflection = google::protobuf::Reflection;
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return FillRandomly(
          *(field->is_repeated() ? of.AddMessage(&message, field) : of.MutableMessage(&message, field)),
          random, depth + 1);
    case FieldDescriptor::CPPTYPE_STRING:
      return put(&Reflection::SetString, &Reflection::AddString, kTexts.at(random() % kTexts.size()));
    case FieldDescriptor::CPPTYPE_BOOL:
      return put(&Reflection::SetBool, &Reflection::AddBool, number > 0);
    case FieldDescriptor::CPPTYPE_INT32:
      return put(&Reflection::SetInt32, &Reflection::AddInt32, static_cast<int32_t>(number));
    case FieldDescriptor::CPPTYPE_UINT32:
      return put(&Reflection::SetUInt32, &Reflection::AddUInt32, static_cast<uint32_t>(number));
    case FieldDescriptor::CPPTYPE_INT64:
      return put(&Reflection::SetInt64, &Reflection::AddInt64, number);
    case FieldDescriptor::CPPTYPE_UINT64:
      return put(&Reflection::SetUInt64, &Reflection::AddUInt64, static_cast<uint64_t>(number));
    case FieldDescriptor::CPPTYPE_DOUBLE:
      return put(&Reflection::SetDouble, &Reflection::AddDouble, kDoubles.at(random() % kDoubles.size()));
    case FieldDescriptor::CPPTYPE_ENUM:
      return put(&Reflection::SetEnumValue, &Reflection::AddEnumValue, static_cast<int>(number));
    default:
      ADD_FAILURE() << "the writer does not know the type of " << field->full_name();
  }
}

// A map gets one entry at most, because its order is not defined.
void FillRandomly(Message& message, std::minstd_rand& random, int depth) {
  for (int i = 0; depth < 4 && i < message.GetDescriptor()->field_count(); ++i) {
    const FieldDescriptor* field = message.GetDescriptor()->field(i);
    const size_t most = field->is_repeated() && !field->is_map() ? 2 : 1;
    for (size_t count = random() % (most + 1); count > 0; --count)
      AddRandomValue(message, field, random, depth);
  }
}

void ExpectAsPrinted(const google::protobuf::FileDescriptor& file, JsonForm form) {
  for (int i = 0; i < file.message_type_count(); ++i) {
    for (uint64_t seed = 1; seed <= 4; ++seed) {
      std::minstd_rand random(seed * 7919);
      const std::unique_ptr<Message> message(
          google::protobuf::MessageFactory::generated_factory()->GetPrototype(file.message_type(i))->New());
      FillRandomly(*message, random, 0);
      ASSERT_EQ(Written(*message, form), Printed(*message, form))
          << message->GetTypeName() << ", seed " << seed;
    }
  }
}

TEST(MessageWriterTest, EveryMessageEqualsWhatProtobufPrints) {
  for (const google::protobuf::Descriptor* one :
       {v1::Grant::descriptor(), v1::ClusterMember::descriptor(), v1::ConfigItem::descriptor(),
        v1::Event::descriptor(), v1::GetOverviewRequest::descriptor(), v1::Instance::descriptor(),
        v1::XdsClient::descriptor(), v1::ZooKeeperStat::descriptor()})
    ExpectAsPrinted(*one->file(), JsonForm::kCairn);
  ExpectAsPrinted(*etcdserverpb::RangeResponse::descriptor()->file(), JsonForm::kEtcd);
}

TEST(MessageWriterTest, EveryCharacterIsEscapedAsProtobufDoes) {
  for (const char32_t plane : {0x0, 0x10000, 0xe0000}) {
    v1::ConfigItem item;
    for (char32_t character = plane; character <= plane + 0xffff; ++character) {
      if (character < 0xd800 || character > 0xdfff) AppendUtf8(character, item.mutable_value());
    }
    EXPECT_TRUE(Written(item) == Printed(item)) << "plane " << (plane >> 16);
  }
}

TEST(MessageWriterTest, JoinedMessagesAreMerged) {
  v1::GetConfigResponse first, second;
  first.mutable_header()->set_revision(3);
  first.set_version("old");
  first.add_items()->set_key("a");
  second.mutable_header()->set_member_id(4);
  second.set_version("new");
  second.add_items()->set_key("b");
  const std::string joined = first.SerializeAsString() + second.SerializeAsString();
  first.MergeFrom(second);
  EXPECT_EQ(WriteMessageJson(*v1::GetConfigResponse::descriptor(), joined, JsonForm::kCairn), Printed(first));
}

TEST(MessageWriterTest, ACutMessageIsRefusedIfProtobufRefusesIt) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    std::minstd_rand random(seed * 7919);
    v1::DiscoverResponse message;
    FillRandomly(message, random, 0);
    for (std::string bytes = message.SerializeAsString(); !bytes.empty(); bytes.pop_back()) {
      EXPECT_EQ(WriteMessageJson(*v1::DiscoverResponse::descriptor(), bytes, JsonForm::kCairn).has_value(),
                message.ParseFromString(bytes));
    }
  }
}

}  // namespace
}  // namespace cairn::server
