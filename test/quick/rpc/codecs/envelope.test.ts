/** The AS envelope, which names the principal of a gateway's request or of a log entry. */

import t from 'tap';
import { CLUSTER } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType, LoginMethod, type Request } from '../../../../include/rpc.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { decodeCommand, decodeWrite, encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import { openEnvelope, wrapInEnvelope } from '../../../../src/rpc/codecs/login.ts';
import { decodeRequest, writeRequest } from '../../../../src/rpc/codecs/request.ts';
import { drawAsCommand, drawAsRequest } from '../../../support/rpc/codecs/generate-auth.ts';
import { drawPut } from '../../../support/rpc/codecs/generate-requests.ts';
import { frameOf } from '../../../support/rpc/frames.ts';

const random = createRandom(7);

t.test('an envelope can be decoded separately from its inner request', async (t) => {
  for (let round = 0; round < 100; round += 1) {
    const request = drawAsRequest(random);
    const { body } = frameOf((writer) => writeRequest(writer, 1, request));
    const chunk = Buffer.concat([Buffer.from('before'), body, Buffer.from('behind')]);
    const end = 6 + body.length;
    const { principal, type, start } = openEnvelope(chunk, 6, end);
    t.strictSame(principal, request.principal);
    t.strictSame(decodeRequest(type, chunk, start, end), request.request);
  }
});

t.test('wrapping entry data in an envelope equals encoding the AS command', async (t) => {
  for (let round = 0; round < 100; round += 1) {
    const command = drawAsCommand(random);
    const data = wrapInEnvelope(command.principal, encodeCommand(command.command));
    t.strictSame(data, encodeCommand(command));
    t.strictSame(decodeCommand(data), command);
  }
});

const put = { type: FrameType.Put, body: drawPut(random) } as const;
const login = { method: LoginMethod.Token, token: 'x' } as const;

const refused: readonly (readonly [string, object])[] = [
  ['another envelope', { type: FrameType.As, principal: CLUSTER, request: put }],
  ['a login', { type: FrameType.Login, body: login }],
];
for (const [name, request] of refused) {
  t.test(`an envelope around ${name} is rejected`, async (t) => {
    const nested = { type: FrameType.As, principal: CLUSTER, request } as unknown as Request;
    const { body } = frameOf((writer) => writeRequest(writer, 1, nested));
    t.throws(() => decodeRequest(FrameType.As, body, 0, body.length), {
      code: ErrorCode.FrameUnknown,
    });
  });
}

t.test('a log entry with a token or a wrapped internal command is rejected', async (t) => {
  const data = encodeCommand({ type: FrameType.As, principal: CLUSTER, command: put });
  const check = Buffer.concat([data.subarray(0, 2), Buffer.from([FrameType.HashCheck])]);
  t.throws(() => decodeCommand(check), { code: ErrorCode.FrameUnknown });
  const bearer = Buffer.concat([Buffer.from([FrameType.As, 3, 0, 0, 0, 0]), data.subarray(2)]);
  t.throws(() => decodeCommand(bearer), { code: ErrorCode.FrameMalformed });
});

t.test('an envelope is rejected where a client write is expected', async (t) => {
  const data = encodeCommand({ type: FrameType.As, principal: CLUSTER, command: put });
  t.throws(() => decodeWrite(data), { code: ErrorCode.FrameUnknown });
});
