import { text, texts, toggle, type Flag, type FlagValues } from '../../command/flag.ts'
import { STACK_FILE_FLAGS } from '../../stack/load-for-command.ts'
import { PAUSE_FLAG } from '../../stack/pause-after.ts'
import { PREVIEW_FLAGS } from '../../../features/previews/cli/preview-flags.ts'
import { HTTP_FLAGS } from '../../swarm/http-settings.ts'

const PULL_SWITCH = toggle('Look for newer versions of images and base images', { takesWord: true })
/** Compose's values are accepted too. `missing` is what `up` does by default. */
const PULL_FLAG: Flag<boolean> = {
  ...PULL_SWITCH,
  words: /^(always|missing|never)$/,
  read: (word, before) => ({ always: true, missing: false })[word] ?? PULL_SWITCH.read(word, before),
  rule: 'always or missing; for never, write pull_policy in the file',
}

export const UP_FLAGS = {
  ...STACK_FILE_FLAGS,
  ...PAUSE_FLAG,
  ...PREVIEW_FLAGS,
  'acme-directory': HTTP_FLAGS['acme-directory'],
  build: toggle('Accepted as by Compose: what has changed is always built', { isHidden: true, initial: true }),
  'compose-file': texts('The same as --file', { short: 'c', isHidden: true }),
  detach: toggle('Exit once the cluster has the deployment: no waiting, and no rollback', { short: 'd' }),
  'dry-run': toggle('Build and show the plan, but deploy nothing (exit status 2 if there are changes)'),
  file: texts('Compose file, or a Dockerfile; several Compose files are merged in order', {
    short: 'f',
    value: 'file',
  }),
  'force-recreate': toggle('Replace the tasks of the services, and run their jobs, also if nothing has changed'),
  host: texts("Serve a service under this host name, also in later deployments; 'none' ends that", {
    value: '[service=]name[:port]',
  }),
  'no-cache': toggle('Build without the cache'),
  'no-deps': toggle('Deploy only the named services, and not those that they depend on'),
  'no-rollback': toggle('Leave a deployment that fails as it is'),
  'project-name': text("Name of the stack (default: the file's name:, or the folder's name)", {
    short: 'p',
    value: 'name',
  }),
  prune: toggle('Remove services that the file no longer has'),
  pull: PULL_FLAG,
  push: toggle('Also push built images whose names have a registry'),
  quiet: toggle('Do not show progress', { short: 'q' }),
  'remove-orphans': toggle('The same as --prune', { isHidden: true }),
  'show-values': toggle('Show the values of variables, commands and files in the plan, which may be passwords'),
  wait: toggle('Wait until the services run, also with --detach, as Compose does'),
  'with-registry-auth': toggle('Send your registry credentials to the nodes that pull the images'),
  yes: toggle('Deploy without asking, also if a service is parted from its data', { short: 'y' }),
}
export type UpFlags = FlagValues<typeof UP_FLAGS>

/** `services`: those named on the command line; none stands for all. */
export type UpOptions = UpFlags & { readonly services: readonly string[] }
