const HEADER = Buffer.from('\0GITCRYPT\0')

/** Whether a file of a locked git-crypt repository is still ciphertext. */
export function isGitCrypt(data: Uint8Array): boolean {
  return HEADER.equals(data.subarray(0, HEADER.length))
}
