import type { Cluster, RootCa, TlsInfo } from '../api/generated/objects.ts'
import { authorityOf } from './authority.ts'
import { issuerInfo, issuerOf } from './node-certificate.ts'
import { splitPemCertificates } from './pem.ts'

/**
 * A node's TLSInfo: the cluster's root, and the issuer of the node's certificate. The docker CLI compares it with the
 * cluster's, byte by byte (D-050).
 */
export function nodeTlsInfo(node: { readonly certPem: string; readonly rootCertPem: string }): TlsInfo {
  const [root = '', ...others] = splitPemCertificates(node.rootCertPem)
  const trustRootPem = others.length === 0 ? node.rootCertPem : root
  return tlsInfo(trustRootPem, issuerOf(node.certPem, node.rootCertPem) ?? issuerInfo(trustRootPem))
}

/** The TLSInfo that every node of the cluster should report. */
export function clusterTlsInfo({ rootCa }: Cluster): TlsInfo | undefined {
  if (rootCa === undefined || rootCa.certPem.length === 0) return undefined
  return tlsInfo(new TextDecoder().decode(rootCa.certPem), issuerInfo(authorityOf(rootCa).root.certPem))
}

/** clusterTlsInfo() that parses a root again only when it has changed, because parsing takes milliseconds. */
export function createClusterTlsReader(): typeof clusterTlsInfo {
  let last: { readonly rootCa: RootCa; readonly info: TlsInfo | undefined } | undefined
  return cluster => {
    const { rootCa } = cluster
    if (rootCa === undefined) return undefined
    if (last === undefined || !hasSameRoots(last.rootCa, rootCa)) last = { rootCa, info: clusterTlsInfo(cluster) }
    return last.info
  }
}

function hasSameRoots(a: RootCa, b: RootCa): boolean {
  const none = new Uint8Array()
  return (
    Buffer.compare(a.certPem, b.certPem) === 0 &&
    Buffer.compare(a.rotation?.certPem ?? none, b.rotation?.certPem ?? none) === 0
  )
}

function tlsInfo(trustRootPem: string, issuer: ReturnType<typeof issuerInfo>): TlsInfo {
  return { trustRootPem, certIssuerSubject: issuer.subject, certIssuerPublicKey: issuer.publicKey }
}
