#include "client/terminal/table.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "common/message_text.h"

namespace cairn::client {
namespace {

// Characters, not bytes: continuation bytes of UTF-8 take no column of their own.
size_t Width(const std::string& text) {
  return static_cast<size_t>(std::count_if(
      text.begin(), text.end(), [](char c) { return (static_cast<unsigned char>(c) & 0xc0) != 0x80; }));
}

}  // namespace

Table::Table(std::initializer_list<std::string> headers) {
  std::vector<std::string> row;
  for (const std::string& header : headers) {
    right_.push_back(header.starts_with('>'));
    row.push_back(right_.back() ? header.substr(1) : header);
  }
  rows_.push_back(std::move(row));
}

void Table::Add(std::vector<std::string> cells) {
  for (std::string& cell : cells) cell = MessageText(cell);
  rows_.push_back(std::move(cells));
}

void Table::Print(std::ostream& out) const {
  std::vector<size_t> widths(right_.size(), 0);
  for (const auto& row : rows_) {
    for (size_t i = 0; i < widths.size(); ++i) widths[i] = std::max(widths[i], Width(row[i]));
  }
  std::string line;
  for (const auto& row : rows_) {
    line.clear();
    for (size_t i = 0; i < row.size(); ++i) {
      const size_t padding = widths[i] - Width(row[i]);
      line.append((i > 0 ? 2 : 0) + (right_[i] ? padding : 0), ' ');
      line.append(row[i]).append(right_[i] ? 0 : padding, ' ');
    }
    line.erase(line.find_last_not_of(' ') + 1);
    out << line << '\n';
  }
}

}  // namespace cairn::client
