// Prints one line of `-o json` while it is written, so that a long list needs no tree and little memory.
// client/terminal/json.h describes the form.
//
// Thread safety: none.
// Lifetime:      borrows the stream. The destructor ends the line.
#ifndef CAIRN_CLIENT_TERMINAL_JSON_PRINTER_H_
#define CAIRN_CLIENT_TERMINAL_JSON_PRINTER_H_

#include <memory>
#include <ostream>
#include <string_view>

#include "client/terminal/json.h"
#include "common/json_writer.h"

namespace cairn::client {

class JsonPrinter {
 public:
  explicit JsonPrinter(std::ostream& out) : out_(out) {}
  ~JsonPrinter();

  JsonPrinter(const JsonPrinter&) = delete;
  JsonPrinter& operator=(const JsonPrinter&) = delete;

  JsonWriter* operator->() { return writer_.get(); }

  // Writes the value as BytesToJson does.
  void Bytes(std::string_view bytes);
  void Field(std::string_view name, std::string_view bytes);
  void Tree(std::string_view name, const Json& value);

  // Each element needs a function WriteJson(JsonPrinter&, const Element&).
  template <typename Elements>
  void List(std::string_view name, const Elements& elements) {
    writer_->Name(name).BeginList();
    for (const auto& element : elements) Element(element);
    writer_->EndList();
  }
  template <typename Value>
  void Element(const Value& value) {
    WriteJson(*this, value);
    if (writer_->text().size() >= kPieceBytes) Flush();
  }

 private:
  static constexpr size_t kPieceBytes = 24 << 10;

  void Flush();

  std::ostream& out_;
  std::unique_ptr<JsonWriter> writer_ = std::make_unique<JsonWriter>();
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_JSON_PRINTER_H_
