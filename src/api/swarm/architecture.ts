/** Converts the kernel's architecture name, which nodes report, to the name that images use. */
export function normalizeArchitecture(architecture: string): string {
  return architecture === 'x86_64' ? 'amd64' : architecture === 'aarch64' ? 'arm64' : architecture
}
