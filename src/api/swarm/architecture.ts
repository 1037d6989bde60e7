/** The name that images use for a processor: nodes report the kernel's. */
export function normalizeArchitecture(architecture: string): string {
  return architecture === 'x86_64' ? 'amd64' : architecture === 'aarch64' ? 'arm64' : architecture
}
