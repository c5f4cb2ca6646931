// Decide whether a script calls its entry function itself, so that JobD doesn't call it again.
//
// The rule: if the script may still call the function, it first runs until it has nothing left to
// do. JobD then calls the function only if the script hasn't, and hasn't given up either.
// A plain script with a direct call, such as `main()`, decides for itself.
// A script has given up if it catches an error on its way to a call, or sets a failing exit code.
// It then gets a warning, unless it stops with `process.exit()`.
(host) => {
  "use strict";
  const { Promise, Proxy } = globalThis;
  const { apply } = Reflect;
  const NAMES_CONTEXT = /^(?:[^(=]*\(\s*|async )?(?:ctx|context)\b/; // as a function's first parameter
  const INTERVAL_WAIT_MS = 5000;
  const entries = new Map(); // by function, and by its proxy
  let calledByJobd;
  let round = "first"; // of background work: "again" once JobD waits for the script, and then "past"
  let hasCaught = false;
  let hasHandledRejection = false;

  const caught = () => {
    hasCaught = true;
  };

  // `catch` blocks call `caught` themselves. This does the same for the handlers of promises.
  const { then } = Promise.prototype;
  const watchHandlers = () => {
    Promise.prototype.then = function (onResult, onError) {
      if (typeof onError !== "function") return apply(then, this, [onResult]);
      const handle = (error) => {
        hasHandledRejection = true;
        return onError(error);
      };
      return apply(then, this, [onResult, handle]);
    };
  };

  // Make a script's own call. Its errors are the script's, and its first success gives the output.
  const callOwn = (entry, call) => {
    const order = ++entry.calls;
    const succeeded = (result) => {
      const isOutermost = order < entry.resultOrder; // a recursive call ends before its caller
      if (!isOutermost) return result;
      Object.assign(entry, { result, resultOrder: order });
      entry.onResult?.(result);
      return result;
    };
    const result = call();
    if (!(result instanceof Promise)) return succeeded(result);
    entry.first ??= result;
    return result.then(succeeded);
  };

  // Return a stand-in for a function, which notices the calls wherever the script passes it.
  const use = (run) => {
    if (typeof run !== "function") return run;
    if (entries.has(run)) return entries.get(run).proxy;
    const entry = { calls: 0, resultOrder: Infinity };
    entry.proxy = new Proxy(run, {
      apply(_, receiver, values) {
        const call = () => (receiver === undefined ? run(...values) : apply(run, receiver, values));
        if (calledByJobd !== run) return callOwn(entry, call);
        host.notice(
          "entry_runs_twice",
          `${run.name}() runs a second time, because JobD had already called it`,
          "If that isn't intended, use `await` at the top level.",
        );
        return call();
      },
    });
    entries.set(run, entry).set(entry.proxy, entry);
    return entry.proxy;
  };

  // Return a stand-in for a function of background work, which labels the timers that it sets.
  const aside = (work) => {
    if (round === "past" || typeof work !== "function") return work;
    return (...values) => host.web("timers").withLabel(round, () => work(...values));
  };

  // Waiting for a timer that the function clears, or for a loop that it stops, would be a deadlock.
  // An interval or any other timer of background work may still lead to the call, so its time is limited.
  const waitForScript = async (name, entry) => {
    const { ignore } = host.web("timers");
    const isOfEntry = (timer) => timer.label === "again" || host.code.timersOfEntry?.includes(timer.id);
    round = "again";
    ignore(isOfEntry);
    const limit = host.after(INTERVAL_WAIT_MS, () => {
      if (entry.calls > 0) return;
      const isBackground = (timer) => host.code.mayStopAllTimers || timer.label === "first";
      ignore((timer) => timer.isInterval || isBackground(timer) || isOfEntry(timer));
      host.notice(
        "entry_guessed",
        `${name}() hasn't started. Unless your script calls it, JobD does so once only intervals and background loops are pending`,
        `To prevent that, rename the function. To have it called at once, set \`function: ${name}\` in the job's spec.`,
      );
    });
    host.inBackground(limit);
    await host.idle();
    host.stop(limit);
    ignore(undefined);
  };

  // Return whether JobD has to call the function. If not, `onResult` gets the script's own result.
  const isLeftToJobd = async (name, run, onResult) => {
    const { used, usedLater, called, hasExports, timersOfEntry } = host.code;
    const takesContext = run.length > 0;
    const isAlias = entries.get(run)?.proxy === run; // as in `export const run = main`
    const isHandedOn = entries.has(run) && used.includes(name) && !isAlias;
    const mayCallLater = isHandedOn || usedLater.includes(name);
    const entry = entries.get(use(run));
    entry.onResult = onResult;
    onResult(entry.result);
    // Such a function is written for JobD, and may have to clear a timer of the top-level code.
    const isForJobd = takesContext && (hasExports || NAMES_CONTEXT.test(run));
    const isPlainScript = !hasExports && !takesContext;
    // JobD doesn't wait for a timer that the function clears, so it can't see such a script end.
    const mayNeedEntry = mayCallLater && timersOfEntry?.some(Boolean);
    const decidesItself = isPlainScript && called.includes(name) && !mayNeedEntry;
    if (entry.calls === 0 && mayCallLater && !isForJobd)
      await (decidesItself ? host.idle() : waitForScript(name, entry));
    round = "past";
    if (entry.calls > 0) {
      await entry.first?.catch(() => {});
      return false;
    }
    entry.onResult = undefined;
    if (!used.includes(name)) return true;
    const hasFailed = (host.node?.process.exitCode & 255) !== 0;
    const hasGivenUp = hasCaught || hasFailed || (hasHandledRejection && mayCallLater);
    if (isPlainScript && hasGivenUp) {
      host.notice(
        "entry_not_called",
        `the script ended after an error, without calling ${name}()`,
        `To have JobD always call it, set \`function: ${name}\` in the job's spec.`,
      );
      return false;
    }
    if (decidesItself) {
      host.notice(
        "entry_skipped",
        `${name}() didn't run, because the script skipped its call`,
        `If that is intended, add entry_skipped to \`ignore\` in the job's spec. To have JobD always call it, set \`function: ${name}\`.`,
      );
      return false;
    }
    if (!hasExports && !isForJobd)
      host.notice(
        "entry_guessed",
        `the script hasn't called ${name}(), so JobD calls it with the job's context`,
        `To prevent that, rename the function. To confirm it, set \`function: ${name}\` in the job's spec.`,
      );
    if (mayCallLater) calledByJobd = run;
    return true;
  };

  return { use, aside, caught, watchHandlers, isLeftToJobd };
}
