/**
 * Plays a run. Past moments come from the recording, and new ones from the simulator's worker.
 * Injecting a fault at a past moment replays the run up to there and continues differently.
 */

import { signal } from '@preact/signals';
import type {
  Intervention,
  LabGreeting,
  LabReply,
  LabRequest,
  LabSnapshot,
  SceneTitle,
} from '../../../include/laboratory.ts';
import type { RunPosition } from './link.ts';
import { Recording } from './recording.ts';

/** An Intervention at the displayed moment. */
export type InjectedFault = Intervention extends infer Each
  ? Each extends Intervention
    ? Omit<Each, 'step'>
    : never
  : never;

/** Maximum real time that one frame adds to playback, however long it took. */
const FRAME_MS_MAX = 100;

/** Controls the playback of a simulator run. */
export class Player {
  readonly scenes = signal<readonly SceneTitle[]>([]);
  readonly position = signal<RunPosition | undefined>(undefined);
  readonly shown = signal<LabSnapshot | undefined>(undefined);
  /** Simulated time: that of the displayed moment, or slightly later while playing. */
  readonly atMs = signal(0);
  readonly isPlaying = signal(false);
  /** Simulated seconds per real second. */
  readonly speed = signal(0.25);
  /** True while the simulator replays up to a moment. */
  readonly isBusy = signal(false);
  /** The step that the replay has reached. */
  readonly replayedStep = signal(0);
  readonly errorMessage = signal('');
  /** The member selected for fault injection. */
  readonly chosen = signal<number | undefined>(undefined);
  recording = new Recording();
  readonly #worker: Worker;
  /** Pending requests to the worker, oldest first. */
  readonly #pending: { readonly recording: Recording; readonly resolve: () => void }[] = [];
  /** Resolves when all pending requests are complete. */
  #idle: Promise<void> = Promise.resolve();

  constructor() {
    this.#worker = new Worker('simulator.js', { type: 'module' });
    this.#worker.onmessage = ({ data }: MessageEvent<LabGreeting | LabReply>) => {
      if ('scenes' in data) this.scenes.value = data.scenes;
      else this.#onReply(data);
    };
    this.#worker.onerror = (event) => {
      this.errorMessage.value = event.message || 'The simulator failed to load. Reload the page.';
    };
  }

  /** True for a scripted scene, which is loaded in full and accepts no faults. */
  get isScene(): boolean {
    return this.position.value?.experiment.kind === 'scene';
  }

  /** True if the displayed moment is the last of a run that has ended. */
  get isAtEnd(): boolean {
    const moment = this.shown.value;
    return moment !== undefined && moment === this.recording.last && this.#isOver(moment);
  }

  /** Opens a run at a step. */
  async open(position: RunPosition, isPlaying = false): Promise<void> {
    const { experiment, interventions, step } = position;
    this.isPlaying.value = false;
    this.isBusy.value = true;
    this.replayedStep.value = 0;
    const recording = new Recording();
    this.position.value = position;
    await this.#send({ kind: 'open', experiment, interventions, step }, recording);
    if (this.position.value !== position) return; // A later `open` has superseded this one.
    this.recording = recording;
    this.isBusy.value = false;
    const slot = this.isScene ? recording.moments.findIndex((moment) => moment.step >= step) : -1;
    this.#show(recording.moments.at(slot));
    this.isPlaying.value = isPlaying;
  }

  /**
   * Advances playback by one frame.
   *
   * @param elapsedMs real time since the previous call
   */
  play(elapsedMs: number): void {
    const { last } = this.recording;
    if (!this.isPlaying.value || this.#pending.length > 0 || last === undefined) return;
    const wantedMs = this.atMs.value + Math.min(elapsedMs, FRAME_MS_MAX) * this.speed.value;
    if (wantedMs <= last.atMs) {
      this.#show(this.recording.moments[this.recording.slotAt(wantedMs)], wantedMs);
    } else if (this.#isOver(last)) {
      this.isPlaying.value = false;
      this.#show(last);
    } else {
      void this.#advance({ kind: 'advance', atMs: wantedMs }, wantedMs);
    }
  }

  /** Moves to the next or previous moment. */
  async step(by: 1 | -1): Promise<void> {
    this.isPlaying.value = false;
    await this.#idle;
    const { recording } = this;
    const { last } = recording;
    // Several moments can have the same time, but not the same step.
    const { step = 0 } = this.shown.value ?? {};
    const known =
      by === 1
        ? recording.moments.find((moment) => moment.step > step)
        : (recording.moments.findLast((moment) => moment.step < step) ?? recording.moments[0]);
    if (known !== undefined) this.#show(known);
    else if (last !== undefined && !this.#isOver(last)) await this.#advance({ kind: 'step' });
  }

  /** Pauses and shows the recorded moment at `atMs`. */
  slideTo(atMs: number): void {
    this.isPlaying.value = false;
    this.#show(this.recording.moments[this.recording.slotAt(atMs)]);
  }

  /** Injects a fault at the displayed moment. */
  async injectFault(fault: InjectedFault): Promise<void> {
    await this.#idle;
    const position = this.position.value;
    const moment = this.shown.value;
    if (position === undefined || moment === undefined) return;
    const { step } = moment;
    const intervention: Intervention = { ...fault, step };
    const earlier = position.interventions.filter((one) => one.step <= step);
    const interventions = [...earlier, intervention];
    if (moment === this.recording.last) {
      this.position.value = { ...position, interventions };
      await this.#advance({ kind: 'intervene', intervention });
      return;
    }
    await this.open({ ...position, interventions, step }, this.isPlaying.value);
  }

  #isOver({ end }: LabSnapshot): boolean {
    return end !== undefined || this.isScene;
  }

  async #advance(request: LabRequest, atMs = 0): Promise<void> {
    const { recording } = this;
    await this.#send(request, recording);
    if (recording !== this.recording || recording.last === undefined) return;
    this.#show(recording.last, Math.max(atMs, recording.last.atMs));
  }

  #send(request: LabRequest, recording: Recording): Promise<void> {
    this.#worker.postMessage(request);
    this.#idle = new Promise((resolve) => {
      this.#pending.push({ recording, resolve });
    });
    return this.#idle;
  }

  #onReply({ moments, isDone, trouble: errorMessage = '' }: LabReply): void {
    const [first] = this.#pending;
    this.errorMessage.value = errorMessage;
    first?.recording.add(moments);
    if (this.isBusy.value) this.replayedStep.value = first?.recording.last?.step ?? 0;
    if (!isDone) return;
    this.#pending.shift();
    first?.resolve();
  }

  #show(moment: LabSnapshot | undefined, atMs = moment?.atMs ?? 0): void {
    this.shown.value = moment;
    this.atMs.value = atMs;
  }
}
