import koffi from 'koffi'

/** malloc_trim(3), which returns the C library's free memory to the kernel. */
export function mallocTrim(): () => void {
  const trim = koffi.load('libc.so.6').func('int malloc_trim(size_t kept)')
  return () => void trim(0)
}
