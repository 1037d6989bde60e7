import { integer, size, text, texts, toggle } from '../command/flag.ts'
import { DEVICE_FLAGS } from './devices.ts'
import { LIFECYCLE_FLAGS } from './lifecycle.ts'
import { NETWORK_FLAGS } from './networks.ts'
import { PORT_FLAGS } from './ports.ts'
import { FIXED_RESOURCE_FLAGS, RESOURCE_FLAGS } from './resources.ts'
import { SECURITY_FLAGS } from './security.ts'
import { STORAGE_FLAGS } from './storage.ts'

/** Windows-only flags. They are rejected, because Shoal's containers run on Linux. */
export const WINDOWS_FLAGS = {
  'cpu-count': integer('Windows only', { isHidden: true }),
  'cpu-percent': integer('Windows only', { isHidden: true }),
  'io-maxbandwidth': size('Windows only', { isHidden: true }),
  'io-maxiops': integer('Windows only', { isHidden: true }),
}

const PROCESS_FLAGS = {
  annotation: texts('Annotation for the OCI runtime: KEY=VALUE', { value: 'map' }),
  attach: texts('Stream to attach: stdin, stdout or stderr', { short: 'a' }),
  domainname: text('NIS domain name of the container'),
  entrypoint: text("Program to run instead of the image's ENTRYPOINT"),
  env: texts('Set an environment variable: NAME=VALUE, or NAME to pass on its value from here', { short: 'e' }),
  'env-file': texts('Read environment variables from a file, one NAME=VALUE per line'),
  hostname: text('Host name of the container', { short: 'h' }),
  interactive: toggle('Keep standard input open', { short: 'i' }),
  isolation: text('Accepted for compatibility: isolation modes are for Windows', { isHidden: true }),
  label: texts('Label: KEY=VALUE', { short: 'l' }),
  'label-file': texts('Read labels from a file, one KEY=VALUE per line'),
  tty: toggle('Allocate a terminal (pseudo-TTY)', { short: 't' }),
  user: text('User to run as: NAME|UID[:GROUP|GID]', { short: 'u' }),
  workdir: text('Working directory in the container', { short: 'w' }),
}

/** Flags for the creation itself: image, name and platform. */
const CREATION_STEP_FLAGS = {
  cidfile: text('Write the container ID to this file, which must not exist yet'),
  'disable-content-trust': toggle('Accepted for compatibility: image signatures are not verified', {
    initial: true,
    isHidden: true,
  }),
  name: text('Name of the container (default: a generated name)'),
  platform: text('Platform of the image, such as linux/arm64'),
  pull: text('Pull policy for the image: always, missing or never (default missing)'),
  quiet: toggle("Do not show the pull's progress", { short: 'q' }),
  'use-api-socket': toggle('Mount the API socket of this daemon, with your registry credentials'),
}

/** Flags of both `run` and `create`. */
export const CREATE_FLAGS = {
  ...PROCESS_FLAGS,
  ...LIFECYCLE_FLAGS,
  ...PORT_FLAGS,
  ...NETWORK_FLAGS,
  ...STORAGE_FLAGS,
  ...SECURITY_FLAGS,
  ...DEVICE_FLAGS,
  ...RESOURCE_FLAGS,
  ...FIXED_RESOURCE_FLAGS,
  ...WINDOWS_FLAGS,
  ...CREATION_STEP_FLAGS,
}
