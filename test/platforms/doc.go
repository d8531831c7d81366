// Package platforms builds Holdfast for every platform that `make package` supports, and runs the builds for which a
// linux/amd64 machine has an emulator: windows/amd64 under Wine, linux/arm and linux/arm64 under qemu-user.
//
//	apt-get install --no-install-recommends wine64 qemu-user binutils-mingw-w64-x86-64
//	make platforms
//	make platforms PLATFORMS=linux/arm
//
// Under each emulator, the tests check that:
//
//   - sim and explore produce the same results as on linux/amd64;
//   - three members snapshot, truncate their WALs, catch up by snapshot and survive being killed, and the linux/amd64
//     build can take over a data directory;
//   - a second process on a data directory is refused;
//   - the bench commands finish, and local runs a cluster (Wine only);
//   - the tests of internal/disk, internal/base/platform, snapshot and transport pass.
//
// Under Wine 8.0, the run supplies a missing random-number library, uses the fallback of os.RemoveAll, and skips the test
// that replaces an open file.
//
// The emulators are invoked explicitly, so binfmt_misc needs no entry. The tests do nothing without -platforms.
package platforms
