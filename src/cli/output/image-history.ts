import type { ImageHistoryResponseItem } from '../../api/engine/engine-json.ts'
import { humanDuration } from '../../base/duration.ts'
import { humanSize } from '../../base/human-size.ts'
import { shortId, truncate } from './human.ts'
import type { Listing } from './list.ts'
import { isoTime } from './time-text.ts'

const COMMAND_WIDTH = 45
/** Reproducible builds date images before this moment; their age is shown as N/A. */
const YEAR_2000_SECONDS = 946_684_800

type HistoryRow = Readonly<Record<'ID' | 'CreatedSince' | 'CreatedAt' | 'CreatedBy' | 'Size' | 'Comment', string>>

/** The history of an image, newest layer first. */
export function listHistory(
  steps: readonly ImageHistoryResponseItem[],
  nowMs: number,
  options: { readonly noTrunc: boolean; readonly isHuman: boolean },
): Listing<HistoryRow> {
  return {
    columns: [
      ['IMAGE', 'ID'],
      options.isHuman ? ['CREATED', 'CreatedSince'] : ['CREATED AT', 'CreatedAt'],
      ['CREATED BY', 'CreatedBy'],
      ['SIZE', 'Size'],
      ['COMMENT', 'Comment'],
    ],
    rows: steps.map(step => toRow(step, nowMs, options)),
  }
}

function toRow(
  { Id = '', Created = 0, CreatedBy = '', Size = 0, Comment = '' }: ImageHistoryResponseItem,
  nowMs: number,
  { noTrunc, isHuman }: { readonly noTrunc: boolean; readonly isHuman: boolean },
): HistoryRow {
  const command = CreatedBy.replaceAll('\t', ' ')
  const createdAt = isoTime(Created)
  const since = Created <= YEAR_2000_SECONDS ? 'N/A' : `${humanDuration(nowMs - Created * 1000)} ago`
  return {
    ID: noTrunc ? Id : shortId(Id),
    CreatedSince: isHuman ? since : createdAt,
    CreatedAt: createdAt,
    CreatedBy: noTrunc ? command : truncate(command, COMMAND_WIDTH),
    Size: isHuman ? humanSize(Size, 3) : String(Size),
    Comment,
  }
}
