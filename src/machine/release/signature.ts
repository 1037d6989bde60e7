import { createPublicKey, verify } from 'node:crypto'
import type { ReleaseKey } from './release-site.ts'

/** The head of a signature packet with a length of two bytes, in the old and the new form. */
const PACKET_TAGS = [0x89, 0xc2]
const HEAD_BYTES = 3
/** The expected start of a signature: version 4, binary document, RSA, SHA-256. */
const SIGNATURE_KIND = Buffer.from([4, 0, 1, 8])

/**
 * Whether `packet` is this key's detached OpenPGP signature of `data` (RFC 4880, 5.2.3). It reads only the form that
 * a release has, so that neither gpg nor a whole OpenPGP library is needed.
 */
export function isSignedBy(key: ReleaseKey, data: Buffer, packet: Buffer): boolean {
  const body = packet.subarray(HEAD_BYTES)
  if (!PACKET_TAGS.includes(packet[0] ?? 0) || !body.subarray(0, SIGNATURE_KIND.length).equals(SIGNATURE_KIND))
    return false
  const afterField = (at: number): number => (at + 2 > body.length ? body.length : at + 2 + body.readUInt16BE(at))
  const hashed = body.subarray(0, afterField(SIGNATURE_KIND.length))
  const trailer = Buffer.from([4, 0xff, 0, 0, 0, 0])
  trailer.writeUInt32BE(hashed.length, 2)
  // After the unhashed part come two bytes of the hash, and the number's length in bits.
  const number = body.subarray(afterField(hashed.length) + 4)
  // OpenPGP drops the leading zeros of a signature, and gpg prints one before the modulus.
  const modulus = Buffer.from(key.n.replace(/^(00)+/, ''), 'hex')
  const signature = Buffer.concat([Buffer.alloc(Math.max(0, modulus.length - number.length)), number])
  const jwk = { kty: 'RSA', n: modulus.toString('base64url'), e: Buffer.from(key.e, 'hex').toString('base64url') }
  const publicKey = createPublicKey({ key: jwk, format: 'jwk' })
  return verify('sha256', Buffer.concat([data, hashed, trailer]), publicKey, signature)
}
