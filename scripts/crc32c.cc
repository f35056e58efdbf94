// RocksDB's checksum for the log, with the processor's CRC instruction if it has one. `cxx.sh` compiles this file in place
// of RocksDB's own.
//
// On x86-64, RocksDB uses that instruction only if it is compiled for SSE 4.2. Such a program would crash in virtual
// machines that hide the feature, so this file decides when the program starts. The checksums are the same either way.

#include "util/crc32c.cc"

#if defined(__x86_64__) && !defined(__SSE4_2__)
#include <nmmintrin.h>

namespace rocksdb::crc32c {

__attribute__((target("sse4.2"))) static uint32_t ExtendWithSse42(uint32_t crc, const char* bytes, size_t size) {
  uint64_t sum = ~crc;
  for (; size >= 8; bytes += 8, size -= 8) sum = _mm_crc32_u64(sum, DecodeFixed64(bytes));
  for (; size > 0; bytes++, size--) sum = _mm_crc32_u8(sum, *bytes);
  return ~static_cast<uint32_t>(sum);
}

static Function ChooseForThisProcessor() {
  __builtin_cpu_init();
  return __builtin_cpu_supports("sse4.2") ? ExtendWithSse42 : ChosenExtend;
}

// Variables of one file are initialized in order, so this overwrites RocksDB's choice.
[[maybe_unused]] static const Function chosen = ChosenExtend = ChooseForThisProcessor();

}  // namespace rocksdb::crc32c
#endif
