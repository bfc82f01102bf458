import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.Map;
import java.util.concurrent.Callable;

/** A part of the cluster. A line of standard input is a JSON array of words, and is answered with a JSON object. */
interface Commands {
    Map<String, ?> answer(String[] words) throws Exception;

    static void serve(Callable<Commands> start) {
        PrintStream answers = System.out;
        // Hadoop prints to standard output too.
        System.setOut(System.err);
        try {
            Commands part = start.call();
            Gson json = new Gson();
            BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
            for (String line; (line = lines.readLine()) != null; ) {
                try {
                    answers.println(json.toJson(part.answer(json.fromJson(line, String[].class))));
                } catch (Exception failed) {
                    failed.printStackTrace();
                    answers.println(json.toJson(Map.of("error", failed.toString())));
                }
            }
        } catch (Throwable failed) {
            failed.printStackTrace();
        } finally {
            // The servers' threads would keep the JVM alive.
            Runtime.getRuntime().halt(0);
        }
    }
}
