// Divides the process's file descriptors. The kernel gives out the lowest free number, so a new descriptor's
// number is the count of those below it that are in use.
//
//   0                                   75%           87%            100%       limit
//   | clients and borrowers             | clients     | clients      | reserve |
//                                                       ^ A client here makes the borrowers give back.
//
// Health checks borrow descriptors. The reserve is for the log and the state, without which a member ends.
//
// Thread safety: safe.
#ifndef CAIRN_COMMON_DESCRIPTORS_H_
#define CAIRN_COMMON_DESCRIPTORS_H_

#include <cstddef>

namespace cairn {

// The limit on open files, less the reserve.
size_t DescriptorsForClients();
// Borrowers may keep descriptors below this number.
size_t DescriptorsForBorrowers();

// Call this for each accepted connection. It must be closed if the result is false.
bool AdmitClientDescriptor(int descriptor);

// Adds to the count of borrowed descriptors.
void CountBorrowedDescriptors(ptrdiff_t change);
// Returns how many descriptors the borrower must close now. It must ask every few milliseconds.
size_t TakeDescriptorsToGiveBack();

}  // namespace cairn

#endif  // CAIRN_COMMON_DESCRIPTORS_H_
