import type { IngressProxy } from '../../../../agent/exec/ingress-proxy.ts'
import type { ChallengeZone } from '../../../../agent/network/dns/challenge-answer.ts'
import type { ChallengeServer } from '../../../../agent/network/dns/challenge-server.ts'
import { challengeRecordOf, nameServerOf } from '../../../api/swarm/http/certificate-names.ts'
import type { Secret } from '../../../api/generated/objects.ts'

/** An ingress that also serves the DNS-01 challenges in its secrets. They do not wait for HAProxy. */
export function withDnsChallenges(proxy: IngressProxy, server: ChallengeServer): IngressProxy {
  return {
    apply: (table, secrets) => {
      server.serve(zonesOf(secrets.values()))
      return proxy.apply(table, secrets)
    },
    stop: networkId => {
      if (networkId === undefined) server.serve([])
      return proxy.stop(networkId)
    },
  }
}

/** A wildcard and its domain share a zone. */
function zonesOf(secrets: Iterable<Secret>): readonly ChallengeZone[] {
  const zones = new Map<string, ChallengeZone>()
  for (const { certificate } of secrets) {
    if (certificate?.dnsChallenge === undefined) continue
    const name = challengeRecordOf(certificate.host)
    const values = [...(zones.get(name)?.values ?? []), certificate.dnsChallenge]
    zones.set(name, { name, nameServer: nameServerOf(certificate.host), values })
  }
  return [...zones.values()]
}
