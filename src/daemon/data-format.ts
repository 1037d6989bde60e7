import { join } from 'node:path'
import { ShoalError } from '../base/errors.ts'
import { StateFile } from '../node/state-file.ts'

/** Version of all formats below the data root (docs/reference/formats.md). */
const DATA_FORMAT = 1

/**
 * Refuses a data root in a newer format, which this build would misread. A missing version means the first format.
 * @throws ShoalError `data-root-newer` (failed-precondition)
 */
export function checkDataFormat(dataRoot: string): void {
  const path = join(dataRoot, 'format.json')
  const format = new StateFile<{ readonly format: number }>(path).read()?.format ?? 1
  if (format <= DATA_FORMAT) return
  throw new ShoalError(
    'failed-precondition',
    'data-root-newer',
    `${path} says that a newer version of Shoal keeps its data here, in format ${format}; this one reads ` +
      `formats up to ${DATA_FORMAT}, and has changed nothing. Install the newer version again`,
  )
}
