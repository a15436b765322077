/** Prints session responses. */

import type { SessionInfo } from '../../../include/kvstore.ts';
import type { SessionListReply } from '../../../include/rpc.ts';
import { formatByteSize } from '../../base/byte-size.ts';
import type { Json } from '../../base/go-json.ts';
import { printField, printHeaderFields } from './field-lines.ts';
import { headerJson } from './json-parts.ts';
import type { Output, SessionPrinter } from './printer.ts';
import { drawTable } from './table.ts';

const HEADERS = ['session', 'ttl', 'answers', 'size', 'last index'];

/** Creates the session printer for the simple format. */
export function createSimpleSessionPrinter(output: Output): SessionPrinter {
  return {
    sessionList: ({ count, answers, answerBytes, sessions }) => {
      const size = formatByteSize(answerBytes);
      output(`found ${count} sessions with ${answers} cached responses (${size})\n`);
      for (const each of sessions) output(`${cells(each).join(', ')}\n`);
    },
    sessionEnd: ({ session }) => output(`session ${session} ended\n`),
  };
}

/** Creates the session printer for the JSON format. */
export function createJsonSessionPrinter(print: (value: Json) => void): SessionPrinter {
  return {
    sessionList: (reply) => {
      const { count, answers, answerBytes } = reply;
      const sessions = reply.sessions.map((each) => ({
        session: each.session,
        ttl: each.ttlSeconds,
        answers: each.answers,
        bytes: each.answerBytes,
        last_index: each.lastIndex,
      }));
      print({ header: headerJson(reply), count, answers, bytes: answerBytes, sessions });
    },
    sessionEnd: (reply) => print({ header: headerJson(reply), session: reply.session }),
  };
}

/** Creates the session printer for the fields format. */
export function createFieldsSessionPrinter(output: Output): SessionPrinter {
  return {
    sessionList: (reply) => {
      printHeaderFields(output, reply);
      printField(output, 'Count', reply.count);
      printField(output, 'Answers', reply.answers);
      printField(output, 'Bytes', reply.answerBytes);
      for (const each of reply.sessions) {
        printField(output, 'Session', each.session);
        printField(output, 'TTL', each.ttlSeconds);
        printField(output, 'Answers', each.answers);
        printField(output, 'Bytes', each.answerBytes);
        printField(output, 'LastIndex', each.lastIndex);
        output('\n');
      }
    },
    sessionEnd: (reply) => {
      printHeaderFields(output, reply);
      printField(output, 'Session', reply.session);
    },
  };
}

/** Draws the sessions as a table. */
export function drawSessions({ sessions }: SessionListReply): string {
  return drawTable(HEADERS, sessions.map(cells));
}

function cells(each: SessionInfo): string[] {
  const { session, ttlSeconds, answers, answerBytes, lastIndex } = each;
  const size = formatByteSize(answerBytes);
  return [String(session), `${ttlSeconds}s`, String(answers), size, String(lastIndex)];
}
