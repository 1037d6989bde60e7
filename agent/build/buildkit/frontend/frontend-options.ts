import {
  CLUSTER_ALIAS_OPTION,
  DOCKERFILE_OPTION,
  DOCKERIGNORE_OPTION,
  PUSHED_IMAGE_OPTION,
  SAME_IMAGES_OPTION,
} from '../../../../src/api/engine/pushed-image-json.ts'
import { checkOptions, notSupported, type OptionTable } from '../control/option-table.ts'
import type { FrontendOptions } from './frontend-request.ts'

/** All options of the frontend dockerfile.v0. */
export const FRONTEND_OPTIONS: OptionTable = {
  // What is built.
  filename: 'text',
  target: 'text',
  platform: 'text',
  'multi-platform': 'switch',
  'build-arg:*': 'text',
  'label:*': 'text',
  'attest:*': 'text',
  'image-resolve-mode': ['default', 'local', 'pull'],
  [PUSHED_IMAGE_OPTION]: 'text',
  [`${CLUSTER_ALIAS_OPTION}*`]: 'text',
  [DOCKERFILE_OPTION]: 'text',
  [DOCKERIGNORE_OPTION]: 'text',
  [SAME_IMAGES_OPTION]: 'text',
  // Contexts.
  context: 'text',
  'context:*': 'text',
  contextkey: ['context'],
  dockerfilekey: ['dockerfile'],
  contextsubdir: 'refused',
  'local-sessionid:*': 'text',
  // Caches.
  'no-cache': 'text',
  'cache-from': 'text',
  'cache-imports': 'text',
  // Containers of RUN.
  'force-network-mode': ['sandbox', 'host', 'none'],
  'add-hosts': 'text',
  hostname: 'text',
  'shm-size': 'integer',
  ulimit: 'text',
  'cgroup-parent': 'text',
  memory: 'integer',
  memswap: 'integer',
  cpushares: 'integer',
  cpuperiod: 'integer',
  cpuquota: 'integer',
  cpusetcpus: 'text',
  cpusetmems: 'text',
  // Which frontend, and what is asked of it.
  source: 'text',
  cmdline: 'text',
  requestid: 'text',
  'frontend.caps': 'text',
  // Only for the history and the provenance.
  'vcs:*': 'text',
  'input:*': 'text',
  // The key under which a client's folder is cached between builds, and the image config of an input, which is not
  // needed because the image is in the local store.
  'sharedkey:localdir:*': 'text',
  'input-metadata:*': 'text',
}

/** What `frontend.caps` may demand. */
const CAPABILITIES = ['inputs', 'subrequests', 'contexts', 'gitquerystring'].map(id => `moby.buildkit.frontend.${id}`)

/** @throws `not-supported` (not-implemented), `bad-parameter` (invalid-argument), both naming the option */
export function checkFrontendOptions(options: FrontendOptions): void {
  checkOptions(options, FRONTEND_OPTIONS, 'a build')
  for (const demand of (options['frontend.caps'] ?? '').split(',')) {
    const [id = ''] = demand.split('+')
    if (id !== '' && !CAPABILITIES.includes(id)) throw notSupported(`the frontend capability ${id}`)
  }
}
