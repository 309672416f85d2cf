#include "server/api/eureka/answer.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "common/names/names.h"

namespace cairn::server::eureka {
namespace {

class Composer {
 public:
  Composer(View& view, const Question& question, const Visible& visible, RenderBudget* budget)
      : view_(view), question_(question), format_(question.format), visible_(visible), budget_(*budget) {}

  absl::StatusOr<Document> Compose() {
    if (question_.subject == Subject::kInstance) return OneInstance();
    Select();
    const bool is_one = question_.subject == Subject::kApplication;
    if (is_one && selected_.empty()) return absl::NotFoundError("");
    const Frame frame =
        is_one ? RootFrame(format_, "application") : ListFrame(format_, view_.revision().value(), counts_);
    body_.Add(frame.begin);
    for (const Selection& selection : selected_) {
      if (&selection != &selected_.front()) body_.Add(SeparatorOf(format_));
      if (!AddApplication(selection)) return absl::ResourceExhaustedError("");
    }
    body_.Add(frame.end);
    return body_.Finish();
  }

 private:
  struct Selection {
    const std::string* name;
    std::vector<Page*> pages;
  };

  ListKind kind() const { return question_.subject == Subject::kDelta ? ListKind::kDelta : ListKind::kFull; }
  bool is_by_vip() const {
    return question_.subject == Subject::kVip || question_.subject == Subject::kSecureVip;
  }
  bool Shows(const Page& page) const { return visible_.Service(kDefaultNamespace, page.service); }
  bool Shows(const Entry& entry) const {
    if (!entry.IsIn(kind())) return false;
    return !is_by_vip() ||
           HasVip(entry.instance->shown, question_.subject == Subject::kVip ? kVipKey : kSecureVipKey,
                  question_.name);
  }

  std::pair<View::Applications::iterator, View::Applications::iterator> Candidates() {
    View::Applications& all = view_.applications();
    if (question_.application.empty()) return {all.begin(), all.end()};
    return all.equal_range(question_.application);
  }

  void Select() {
    for (auto [at, end] = Candidates(); at != end; ++at) {
      Selection selection{&at->first, {}};
      for (Page& page : at->second.pages) {
        if (Shows(page) && Count(page) > 0) selection.pages.push_back(&page);
      }
      if (!selection.pages.empty()) selected_.push_back(std::move(selection));
    }
  }

  // Adds the page to the hash code, which covers the full list also in a delta. Returns the number of the
  // page's instances in the answer.
  size_t Count(const Page& page) {
    if (!is_by_vip()) {
      counts_.Add(page.counts);
      return page.Size(kind());
    }
    size_t count = 0;
    for (const Entry* entry : page.entries) {
      if (!Shows(*entry)) continue;
      ++counts_[entry->ListedStatus()];
      ++count;
    }
    return count;
  }

  bool AddApplication(const Selection& selection) {
    const Frame frame = ApplicationFrame(format_, *selection.name);
    body_.Add(frame.begin);
    for (Page* page : selection.pages) {
      if (page != selection.pages.front()) body_.Add(SeparatorOf(format_));
      if (!AddPage(*page)) return false;
    }
    body_.Add(frame.end);
    return true;
  }

  bool AddPage(Page& page) {
    std::optional<GzipPart>& part = PartOf(page);
    if (!part.has_value()) {
      if (budget_.bytes >= budget_.max_bytes) return false;
      part = Render(page);
      // Starting the compressor takes as long as rendering so many bytes.
      constexpr size_t kBytesPerPart = 2 << 10;
      budget_.bytes += kBytesPerPart + part->text_bytes;
    }
    body_.Add(*part);
    return true;
  }

  std::optional<GzipPart>& PartOf(Page& page) const {
    constexpr size_t kMaxVipParts = 8;
    const auto is_shown = [this](const Entry* entry) { return Shows(*entry); };
    if (!is_by_vip() ||
        static_cast<size_t>(std::ranges::count_if(page.entries, is_shown)) == page.Size(kind()))
      return page.Part(kind(), format_);
    const Page::VipPartKey key(question_.subject == Subject::kSecureVip, question_.name, format_);
    if (page.vip_parts.size() >= kMaxVipParts && !page.vip_parts.contains(key)) page.vip_parts.clear();
    return page.vip_parts[key];
  }

  GzipPart Render(const Page& page) {
    std::string text;
    for (const Entry* entry : page.entries) {
      if (!Shows(*entry)) continue;
      AppendInstance(format_, *entry->instance, entry->action, entry->is_standby, &text);
      ++budget_.instances;
    }
    return CompressPart(text);
  }

  absl::StatusOr<Document> OneInstance() {
    for (auto [at, end] = Candidates(); at != end; ++at) {
      const auto found = at->second.entries.find(question_.name);
      if (found == at->second.entries.end() || !Shows(found->second) || !Shows(*found->second.page)) continue;
      std::string text;
      // Owners and deploy tools read one instance, and callers do not. So a standby has its own status here.
      AppendInstance(format_, *found->second.instance, found->second.action, /*is_standby=*/false, &text);
      ++budget_.instances;
      const Frame frame = RootFrame(format_, "instance");
      body_.Add(frame.begin);
      body_.Add(text);
      body_.Add(frame.end);
      return body_.Finish();
    }
    return absl::NotFoundError("");
  }

  View& view_;
  const Question& question_;
  const Format format_;
  const Visible& visible_;
  RenderBudget& budget_;
  std::vector<Selection> selected_;
  StatusCounts counts_;
  GzipJoiner body_;
};

}  // namespace

absl::StatusOr<Document> ComposeAnswer(View& view, const Question& question, const Visible& visible,
                                       RenderBudget* budget) {
  return Composer(view, question, visible, budget).Compose();
}

HttpResponse EmptyResponse(int status) {
  HttpResponse response = HttpResponse::Text(status, "");
  response.content_type.clear();
  return response;
}

}  // namespace cairn::server::eureka
