/** Extended attributes of files, which node:fs does not offer. Links are not followed. */
export interface ExtendedAttributes {
  /** Leaves out attributes that cannot be read. */
  read(path: string | Buffer): Readonly<Record<string, Uint8Array>>
  /** Skips attributes that this user or this file system cannot set. */
  write(path: string | Buffer, attributes: Readonly<Record<string, Uint8Array>>): void
}

/** Linux's limit for a value, and for the list of names. */
const BYTES_MAX = 64 * 1024
const NONE = {}
const NUL = Buffer.of(0)

/**
 * Returns a no-op implementation outside Linux, where attributes would mean nothing in an image, and in the CLI-only
 * package, which has no native code.
 */
export async function loadExtendedAttributes(): Promise<ExtendedAttributes> {
  const koffi = process.platform === 'linux' ? await loadKoffi() : undefined
  if (koffi === undefined) return { read: () => NONE, write: () => undefined }
  const libc = koffi.load(null)
  const list = libc.func('intptr_t llistxattr(const char *path, uint8_t *names, size_t size)')
  const get = libc.func('intptr_t lgetxattr(const char *path, const char *name, uint8_t *value, size_t size)')
  const set = libc.func('int lsetxattr(const char *path, const char *name, const uint8_t *value, size_t size, int how)')
  const buffer = Buffer.alloc(BYTES_MAX)
  return {
    read(given) {
      const path = nulTerminated(given)
      const length = Number(list(path, buffer, BYTES_MAX))
      if (length <= 0) return NONE
      const names = buffer.toString('utf8', 0, length - 1).split('\0')
      return Object.fromEntries(
        names.sort().flatMap(name => {
          const size = Number(get(path, name, buffer, BYTES_MAX))
          return size < 0 ? [] : [[name, Buffer.from(buffer.subarray(0, size))]]
        }),
      )
    },
    write(path, attributes) {
      for (const [name, value] of Object.entries(attributes)) set(nulTerminated(path), name, value, value.length, 0)
    },
  }
}

async function loadKoffi() {
  try {
    return (await import('koffi')).default
  } catch (error) {
    if ((error as Error).message.startsWith("Cannot find module 'koffi'")) return undefined
    throw error
  }
}

function nulTerminated(path: string | Buffer): string | Buffer {
  return typeof path === 'string' ? path : Buffer.concat([path, NUL])
}
