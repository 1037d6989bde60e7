import type { Service } from '../../api/engine/swarm-json.ts'
import { DATA_FOLDER_LABEL } from '../../api/swarm/stack.ts'
import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { printError, type CliContext } from '../cli-context.ts'

/** Says that a rollback leaves the writable folders of a project as they are, if the services mount any. */
export function printKeptFolders(context: CliContext, services: readonly Service[]): void {
  const volumes = services
    .flatMap(({ Spec }) => Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [])
    .flatMap(({ Source = '', VolumeOptions }) => (VolumeOptions?.Labels?.[DATA_FOLDER_LABEL] ? Source : []))
  if (volumes.length === 0) return
  printError(
    context,
    `A rollback leaves the files in ${someNames(volumes)} as they are. To take back what shoal up has sent, restore ` +
      'the earlier files in your folder, and run it again',
  )
}
