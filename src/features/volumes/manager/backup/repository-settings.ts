import type { RepositoryRef } from '../../../../api/generated/backups.ts'
import type { Volume } from '../../../../api/generated/objects.ts'
import { BACKUP_LABEL } from '../../../../api/swarm/volume/backup-labels.ts'
import { badSettings } from '../../../../api/swarm/volume/backup-repository.ts'
import { decodeSettings, parseBackupSettings } from '../../../../api/swarm/volume/backup-settings.ts'
import { settingsOf } from '../../../../api/swarm/volume/volume-labels.ts'
import type { StoreView } from '../../../../../manager/store/object-store.ts'
import { backupSecretName } from '../../../../../manager/store/volume-records.ts'

/** The secret that the volume's label names; '' without the label. */
export function secretOfLabel(view: StoreView, volume: Volume): string {
  return backupSecretName(view, settingsOf(volume).backup.secret, volume.spec?.backupStack)
}

/** @throws ShoalError `bad-backup-settings` */
export function readSecret(view: StoreView, name: string): string {
  const spec = view.findByName('secret', name)?.spec
  if (spec === undefined) throw badSettings(`there is no secret ${name}; create it with \`shoal secret create\``)
  if (spec.driver !== undefined || spec.templating !== undefined)
    throw badSettings(`secret ${name} has a driver or a template; backups need a plain one`)
  const text = decodeSettings(spec.data)
  parseBackupSettings(text)
  return text
}

/**
 * The checked settings that a request means, with the name of their secret if they have one.
 * @throws ShoalError `bad-backup-settings`
 */
export function resolveRepository(view: StoreView, ref: RepositoryRef | undefined, volume?: Volume): RepositoryRef {
  if (ref !== undefined && ref.settings !== '') {
    if (ref.secret !== '') throw badSettings('give either a secret or settings')
    parseBackupSettings(ref.settings)
    return ref
  }
  const secret = ref?.secret || (volume === undefined ? '' : secretOfLabel(view, volume))
  if (secret === '')
    throw badSettings(
      `no repository is named; use --settings, --secret or --repository, or the service's label ${BACKUP_LABEL}`,
    )
  return { secret, settings: readSecret(view, secret) }
}
