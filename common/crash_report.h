// Prints the version and a stack trace to stderr when the program crashes. A failed CAIRN_CHECK, a failed
// bounds check and an uncaught exception all abort, so they get a report too.
#ifndef CAIRN_COMMON_CRASH_REPORT_H_
#define CAIRN_COMMON_CRASH_REPORT_H_

namespace cairn {

// Handles the signals of a crash. The program still ends by that signal, even if nobody reads stderr. Call
// this at the start of main. `program` must be a string literal.
void ReportCrashes(const char* program);

// Gives the calling thread a second stack for the report. A thread without one dies silently when its stack
// overflows.
void ReportStackOverflows();

}  // namespace cairn

#endif  // CAIRN_COMMON_CRASH_REPORT_H_
