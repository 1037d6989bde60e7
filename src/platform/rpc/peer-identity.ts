import type tls from 'node:tls'
import type { RpcIdentity } from '../../base/rpc.ts'

/** The identity in the subject of a node's certificate; undefined for other certificates. */
export function identityOf(subject: Readonly<Record<string, string>> | undefined): RpcIdentity | undefined {
  if (subject === undefined) return undefined
  const { CN: nodeId, OU: unit, O: clusterId } = subject
  if (nodeId === undefined || clusterId === undefined) return undefined
  if (unit !== 'swarm-worker' && unit !== 'swarm-manager') return undefined
  return { nodeId, clusterId, role: unit === 'swarm-manager' ? 'manager' : 'worker' }
}

/** The subject of the peer's certificate; undefined without one. Whether it was verified is in socket.authorized. */
export function peerSubject(socket: tls.TLSSocket): Readonly<Record<string, string>> | undefined {
  const certificate = socket.getPeerCertificate() as tls.PeerCertificate | undefined
  if (certificate === undefined || Object.keys(certificate).length === 0) return undefined
  return certificate.subject as unknown as Readonly<Record<string, string>>
}

/** grpc-js asks for the certificate at each call, and Node parses and hashes it each time. */
export function keepPeerCertificate(socket: tls.TLSSocket): void {
  const certificate = socket.getPeerCertificate()
  Object.assign(socket, { getPeerCertificate: () => certificate })
}

/** Converts an IPv4-mapped IPv6 address to IPv4. */
export function plainAddress(address: string): string {
  return address.replace(/^::ffff:/, '')
}
