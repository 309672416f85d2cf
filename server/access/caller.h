// On whose behalf a call is made. Users do not exist yet, so every client is anonymous.
//
// An API takes the caller from its request, and passes it to every call that it makes for that request.
#ifndef CAIRN_SERVER_ACCESS_CALLER_H_
#define CAIRN_SERVER_ACCESS_CALLER_H_

namespace cairn {

namespace server {
class MemberKernel;
}

class Caller {
 public:
  static Caller Anonymous() { return Caller(false); }

  // Moving a Caller copies it. A call may therefore read `reply.caller()` and move `reply` in any order.
  Caller(const Caller&) = default;
  Caller& operator=(const Caller&) = default;

  // True for the member's own work. Only MemberKernel::own() makes such a caller.
  bool is_member() const { return member_; }

 private:
  friend class server::MemberKernel;
  explicit Caller(bool member) : member_(member) {}

  bool member_;
};

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_CALLER_H_
