/** Flags of Compose that `up` and the commands of `shoal compose` share. */
import { text, toggle, unsupported } from '../command/flag.ts'

const IGNORED_OUTPUT_HELP = 'Accepted as by Compose: the output is plain'

export const IGNORED_OUTPUT_FLAG = toggle(IGNORED_OUTPUT_HELP, { isHidden: true })

export const COMPOSE_FLAGS = {
  ...unsupported({
    'all-resources': 'create unused networks and volumes with shoal network create and shoal volume create',
    parallel: 'set deploy.update_config.parallelism in the file',
  }),
  ansi: text(IGNORED_OUTPUT_HELP, { isHidden: true }),
  compatibility: toggle('Accepted as by Compose: the deploy keys always apply', { isHidden: true }),
  progress: text(IGNORED_OUTPUT_HELP, { isHidden: true }),
  'project-directory': text('Folder of the Compose file (default: the current one)', { value: 'folder' }),
}

export const TIMEOUT_FLAG = unsupported({
  'timeout/t': 'leave it out; each service gets the stop_grace_period of its file, ten seconds by default',
})
