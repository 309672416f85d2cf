// Records what each folder held at its last sync, so that tests/checkers/power.py can forget later changes.
//
// The record of a folder is RECORDS/ID, where ID is "inode-generation". It has a hard link to each file, and
// for each subfolder a symbolic link whose text is that folder's ID. RECORDS must be on the same ext4.
//
// Thread safety: safe.
#ifndef CAIRN_TESTS_INTEGRATION_STORAGE_SYNCED_FOLDERS_H_
#define CAIRN_TESTS_INTEGRATION_STORAGE_SYNCED_FOLDERS_H_

namespace cairn {

// Does nothing unless `file` is a folder on the file system of `records`.
void RecordSyncedFolder(int file, const char* records);

}  // namespace cairn

#endif  // CAIRN_TESTS_INTEGRATION_STORAGE_SYNCED_FOLDERS_H_
