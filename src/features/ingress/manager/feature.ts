import type { CertificateAuthority } from '../../../base/certificate-authority.ts'
import { createId } from '../../../base/ids.ts'
import type { ManagerFeature } from '../../../../manager/feature/feature.ts'
import { CertificateKeeper } from './certificate-keeper.ts'

/** Certificates of the HTTP ingress. They are stored as secrets, and routes are labels of services. */
export function ingress(authority: CertificateAuthority | undefined): ManagerFeature {
  return {
    name: 'ingress',
    lead: ({ store, clock, random, logger }) => ({
      services:
        authority === undefined
          ? []
          : [new CertificateKeeper({ store, clock, logger, authority, createId: () => createId(random) })],
    }),
  }
}
