/** Turns the cluster's settings, and the secrets that they name, into the parts of an order. */
import { acmeSettings, type AcmeSettings } from '../../../api/swarm/http/acme-settings.ts'
import { isWildcard } from '../../../api/swarm/http/certificate-names.ts'
import { readDnsCredentials } from '../../../api/swarm/http/dns-providers.ts'
import { savedText } from '../../../api/swarm/http/htpasswd.ts'
import type { Secret } from '../../../api/generated/objects.ts'
import { CertificateRefusal, type AcmeAccount, type DnsProvider } from '../../../base/certificate-authority.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'

const DNS_PORT = 53

/** `delegation` and `provider` are DNS-01: served by the ingress nodes, or set by lego. */
export type Validation = 'http-01' | 'tls-alpn-01' | 'delegation' | 'provider'

export function validationOf(host: string, { challenge, dnsProvider }: AcmeSettings): Validation {
  if (challenge !== 'dns-01' && !isWildcard(host)) return challenge
  return dnsProvider === '' ? 'delegation' : 'provider'
}

/** Changes whenever the user changes something that orders depend on. Has nothing confidential. */
export function settingsVersion(view: StoreView): string {
  const settings = acmeSettings(view.cluster())
  const secrets = [settings.eabSecret, settings.dnsSecret].map(name => view.findByName('secret', name))
  return [JSON.stringify(settings), ...secrets.map(secret => secret?.meta?.version), dnsPortOwner(view)].join(' ')
}

/** Undefined without the secret: an account that is registered needs its binding no more. */
export function bindingOf(view: StoreView, { eabKid, eabSecret }: AcmeSettings): AcmeAccount['binding'] {
  const hmacKey = savedText(view.findByName('secret', eabSecret)?.spec?.data).trim()
  return eabKid === '' || hmacKey === '' ? undefined : { kid: eabKid, hmacKey }
}

/** @throws CertificateRefusal */
export function dnsProviderOf(view: StoreView, { dnsProvider, dnsSecret, dnsResolvers }: AcmeSettings): DnsProvider {
  const file = view.findByName('secret', dnsSecret)?.spec?.data ?? new Uint8Array()
  const variables = file.length === 0 ? 'it does not exist, or has no data' : readDnsCredentials(dnsProvider, file)
  if (typeof variables === 'string') throw new CertificateRefusal(`secret ${dnsSecret}: ${variables}`, 'provider')
  return { name: dnsProvider, variables, resolvers: dnsResolvers }
}

/** The service to which the routing mesh leads port 53 of every node. */
export function dnsPortOwner(view: StoreView): string | undefined {
  const owner = view
    .list('service')
    .find(({ spec }) =>
      spec?.endpoint?.ports.some(
        ({ publishedPort, publishMode }) => publishedPort === DNS_PORT && publishMode !== 'host',
      ),
    )
  return owner?.spec?.annotations?.name
}

export function textOf(secret: Secret | undefined): string {
  return Buffer.from(secret?.spec?.data ?? []).toString()
}
