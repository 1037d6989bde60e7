import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Writes a CDI file whose cards are /dev/null. Like nvidia-ctk it lists each card by index and by UUID, and then all
 * together (https://github.com/NVIDIA/nvidia-container-toolkit/pull/314).
 */
export function writeFakeGpus(folder: string, uuids: readonly string[]): void {
  const nodes = uuids.map((_, index) => ({ path: `/dev/nvidia${index}`, hostPath: '/dev/null' }))
  const devices = [
    ...uuids.flatMap((uuid, index) =>
      [String(index), uuid].map(name => ({ name, containerEdits: { deviceNodes: [nodes[index]] } })),
    ),
    { name: 'all', containerEdits: { deviceNodes: nodes } },
  ]
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'nvidia.json'), JSON.stringify({ cdiVersion: '0.5.0', kind: 'nvidia.com/gpu', devices }))
}
