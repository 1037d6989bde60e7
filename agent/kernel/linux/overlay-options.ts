import { closeSync, constants, existsSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ShoalError } from '../../../src/base/errors.ts'
import type { KernelMounts, OverlayMount } from '../kernel.ts'

/** mount(2) copies one page of option text, with its terminating zero. */
const MOUNT_DATA_MAX = 4095
/** open(2): names a file without opening it. The number is the same on amd64 and arm64. */
const O_PATH = 0o10000000
const PARAMETERS = '/sys/module/overlay/parameters'
/**
 * With these options an upper directory refers to lower ones instead of containing copies, so it is not a complete
 * layer.
 */
const REFERENCES = ['index', 'metacopy', 'redirect_dir']
/** The kernel sets this attribute on directories with entries that were copied up or renamed. */
const IMPURE = 'trusted.overlay.impure'
/** Our attribute for upper directories that were never mounted with REFERENCES. */
const COMPLETE = 'trusted.shoal.complete'

/**
 * Calls `mount` with the options of this overlay. Layer paths that exceed the page for mount(2) are replaced by short
 * names of open descriptors, which are valid only until `mount` returns (D-810).
 * @param attributes reads and writes extended attributes
 * @param parameters folder with the kernel module's defaults
 * @throws `too-many-layers`
 */
export function withOverlayOptions(
  overlay: OverlayMount,
  attributes: Pick<KernelMounts, 'attribute' | 'setAttribute'>,
  mount: (data: string) => void,
  parameters = PARAMETERS,
): void {
  const { lower, upper, work } = overlay
  const more = [...referencesOff(overlay, attributes, parameters), ...(overlay.isVolatile === true ? ['volatile'] : [])]
  const dataOf = (layers: readonly string[]): string =>
    [`lowerdir=${layers.join(':')}`, `upperdir=${upper}`, `workdir=${work}`, ...more].join(',')
  const data = dataOf(lower)
  if (fitsMountData(data)) return mount(data)
  const opened: number[] = []
  try {
    for (const path of lower) opened.push(openSync(path, O_PATH | constants.O_DIRECTORY))
    const short = dataOf(opened.map(fd => `/proc/self/fd/${fd}`))
    if (!fitsMountData(short))
      throw new ShoalError(
        'failed-precondition',
        'too-many-layers',
        `${lower.length} layers do not fit into one overlay mount; squash the image`,
      )
    mount(short)
  } finally {
    for (const fd of opened) closeSync(fd)
  }
}

/**
 * The mount options that turn off REFERENCES, which some kernels enable by default; also marks the upper directory
 * COMPLETE. Returns none if a layer may have been written with them, since it then needs them.
 */
function referencesOff(
  { lower, upper }: OverlayMount,
  attributes: Pick<KernelMounts, 'attribute' | 'setAttribute'>,
  parameters: string,
): readonly string[] {
  const on = REFERENCES.filter(name => mayBeOnByDefault(join(parameters, name), parameters))
  const mayRefer = (directory: string): boolean =>
    attributes.attribute(directory, IMPURE)?.toString() === 'y' &&
    attributes.attribute(directory, COMPLETE) === undefined
  if (on.length === 0 || [upper, ...lower].some(mayRefer)) return []
  attributes.setAttribute(upper, COMPLETE, Buffer.from('y'))
  return on.map(name => `${name}=off`)
}

/** Before the first mount the module may not be loaded, and its defaults are unknown. */
function mayBeOnByDefault(parameter: string, parameters: string): boolean {
  if (!existsSync(parameters)) return true
  return existsSync(parameter) && readFileSync(parameter, 'utf8').startsWith('Y')
}

function fitsMountData(data: string): boolean {
  return Buffer.byteLength(data) <= MOUNT_DATA_MAX
}
