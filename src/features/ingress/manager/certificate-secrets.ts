import { make } from '../../../api/codec/codec.ts'
import { certificateSecretName } from '../../../api/swarm/http/certificate-names.ts'
import type { HttpCertificate, Secret } from '../../../api/generated/objects.ts'
import type { StoreTx } from '../../../../manager/store/object-store.ts'

/**
 * Stores the status of a host's certificate.
 * @param pem absent: the secret keeps its data
 * @param id for a new secret
 */
export function putCertificate(tx: StoreTx, status: HttpCertificate, pem: string | undefined, id: string): void {
  const present = tx.list('secret').find(({ certificate }) => certificate?.host === status.host)
  const data = pem === undefined ? (present?.spec?.data ?? new Uint8Array()) : Buffer.from(pem)
  if (present !== undefined) {
    const { annotations } = present.spec ?? {}
    tx.update('secret', { ...present, spec: make('SecretSpec', { annotations, data }), certificate: status })
    return
  }
  const name = certificateSecretName(status.host)
  // A user may have a secret of this name.
  const free = tx.findByName('secret', name) === undefined ? name : `${name}.${id}`
  tx.create('secret', { ...secretNamed(id, free, data), certificate: status })
}

export function secretNamed(id: string, name: string, data: Uint8Array): Secret {
  return make('Secret', { id, spec: make('SecretSpec', { annotations: { name, labels: {} }, data }) })
}
