/** How CDI files and device requests refer to GPUs. */

/** The CDI kind of GPUs, as nvidia-ctk writes it. */
export const GPU_CDI_KIND = 'nvidia.com/gpu'
export const GPU_REMEDY = 'run "nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml" on each host with a GPU'
const CDI_PREFIX = `${GPU_CDI_KIND}=`

export function gpuCdiName(id: string): string {
  return CDI_PREFIX + id
}

/** The index or UUID in the CDI name of a GPU; undefined for any other text. */
export function gpuIdIn(name: string | undefined): string | undefined {
  return name?.startsWith(CDI_PREFIX) === true ? name.slice(CDI_PREFIX.length) : undefined
}

/** Whether a device request is one of `--gpus`. */
export function isGpuRequest(driver: string, capabilities: readonly string[]): boolean {
  return ['', 'nvidia'].includes(driver) && capabilities.some(each => /(^|,)(gpu|nvidia)(,|$)/.test(each))
}
