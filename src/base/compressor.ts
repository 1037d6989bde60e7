/** Compresses and decompresses single Zstandard frames (RFC 8878). Implemented in src/platform/files/zstd.ts. */
export interface Compressor {
  compress(bytes: Uint8Array): Promise<Buffer>
  /**
   * @param into has exactly the length of the frame's content
   * @returns false if the frame is damaged
   */
  decompress(frame: Uint8Array, into: Uint8Array): Promise<boolean>
}
