import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.hadoop.hive.ql.udf.generic.GenericUDF;
import org.apache.hadoop.hive.ql.udf.generic.GenericUDFBridge;
import org.apache.hadoop.hive.serde2.objectinspector.ObjectInspector;
import org.apache.hadoop.hive.serde2.objectinspector.ObjectInspectorFactory;
import org.apache.hadoop.hive.serde2.objectinspector.primitive.PrimitiveObjectInspectorFactory;
import org.apache.hadoop.hive.serde2.typeinfo.PrimitiveTypeInfo;
import org.apache.hadoop.hive.serde2.typeinfo.TypeInfoFactory;
import org.apache.hadoop.io.IntWritable;
import org.apache.hadoop.io.Text;

/** Evaluates an expression of calls, subscripts, literals and columns with Hive's own function classes. */
class Functions {
    private static final Pattern TOKEN = Pattern.compile("'(?:[^'\\\\]|\\\\.)*'|-?\\d+|\\w+|\\S");
    /** Each function's class; of several, the first that the version has. */
    private static final String CLASSES = "md5=UDFMd5 sha1=UDFSha1 sha2=GenericUDFSha2 crc32=UDFCrc32 regexp_extract=UDFRegExpExtract "
        + "split=GenericUDFSplit lpad=GenericUDFLpad rpad=GenericUDFRpad repeat=UDFRepeat get_json_object=UDFJson "
        + "date_format=GenericUDFDateFormat from_unixtime=GenericUDFFromUnixTime,UDFFromUnixTime unix_timestamp=GenericUDFToUnixTimeStamp "
        + "from_utc_timestamp=GenericUDFFromUtcTimestamp to_utc_timestamp=GenericUDFToUtcTimestamp date_add=GenericUDFDateAdd "
        + "date_sub=GenericUDFDateSub datediff=GenericUDFDateDiff array=GenericUDFArray map=GenericUDFMap map_keys=GenericUDFMapKeys "
        + "map_values=GenericUDFMapValues named_struct=GenericUDFNamedStruct concat_ws=GenericUDFConcatWS size=GenericUDFSize "
        + "index=GenericUDFIndex date=GenericUDFToDate timestamp=GenericUDFTimestamp bigint=UDFToLong";

    private interface Value {
        Object of(Map<String, String> row) throws Exception;
    }

    private record Term(ObjectInspector inspector, Value value) {}

    private final List<String> tokens = new ArrayList<>();
    private final Map<String, String> types = new HashMap<>();

    /** The order: the SQL, the columns with their types, and rows of values, each after a count of 1, or a count of 0 for null. */
    static void evaluate(DataInputStream in, DataOutputStream out) throws Exception {
        Functions parser = new Functions();
        for (Matcher token = TOKEN.matcher(Orders.text(in)); token.find(); ) {
            parser.tokens.add(token.group());
        }
        List<String> names = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            names.add(Orders.text(in));
            parser.types.put(names.get(names.size() - 1), Orders.text(in));
        }
        List<Map<String, String>> rows = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            rows.add(new HashMap<>());
            for (String name : names) {
                rows.get(rows.size() - 1).put(name, in.readInt() == 0 ? null : Orders.text(in));
            }
        }
        Term term = parser.term();
        Oracle.frame(out, Oracle.TYPE, term.inspector.getTypeName().getBytes("UTF-8"));
        ObjectInspector struct = ObjectInspectorFactory.getStandardStructObjectInspector(List.of("value"), List.of(term.inspector));
        for (Map<String, String> row : rows) {
            try {
                Values values = new Values();
                values.fields(Collections.singletonList(term.value.of(row)), struct);
                Oracle.frame(out, Oracle.ROW, java.util.Arrays.copyOf(values.bytes, values.length));
            } catch (Exception | LinkageError error) {
                Oracle.frame(out, Oracle.ERROR, Oracle.said(error));
            }
        }
    }

    private boolean take(String token) {
        return !tokens.isEmpty() && tokens.get(0).equals(token) && tokens.remove(0) != null;
    }

    private Term term() throws Exception {
        String token = tokens.remove(0);
        Term term;
        if (token.startsWith("'")) {
            term = constant(TypeInfoFactory.stringTypeInfo, new Text(token.substring(1, token.length() - 1).replaceAll("\\\\(.)", "$1")));
        } else if (token.matches("-?\\d+")) {
            term = constant(TypeInfoFactory.intTypeInfo, new IntWritable(Integer.parseInt(token)));
        } else if (take("(")) {
            List<Term> arguments = new ArrayList<>();
            do {
                arguments.add(term());
            } while (take(","));
            take(")");
            term = call(token, arguments);
        } else {
            term = column(token, types.get(token));
        }
        while (take("[")) {
            term = call("index", List.of(term, term()));
            take("]");
        }
        return term;
    }

    private static Term constant(PrimitiveTypeInfo type, Object value) {
        return new Term(PrimitiveObjectInspectorFactory.getPrimitiveWritableConstantObjectInspector(type, value), row -> value);
    }

    private static Term column(String name, String type) throws Exception {
        if (type.equals("int")) {
            return new Term(PrimitiveObjectInspectorFactory.writableIntObjectInspector,
                row -> row.get(name) == null ? null : new IntWritable(Integer.parseInt(row.get(name))));
        }
        Term text = new Term(PrimitiveObjectInspectorFactory.writableStringObjectInspector,
            row -> row.get(name) == null ? null : new Text(row.get(name)));
        return type.equals("string") ? text : call(type, List.of(text));
    }

    private static Term call(String name, List<Term> arguments) throws Exception {
        GenericUDF function = function(name);
        ObjectInspector inspector = function.initialize(arguments.stream().map(Term::inspector).toArray(ObjectInspector[]::new));
        return new Term(inspector, row -> {
            GenericUDF.DeferredObject[] values = new GenericUDF.DeferredObject[arguments.size()];
            for (int index = 0; index < values.length; index++) {
                values[index] = new GenericUDF.DeferredJavaObject(arguments.get(index).value.of(row));
            }
            return function.evaluate(values);
        });
    }

    private static GenericUDF function(String name) throws Exception {
        Matcher entry = Pattern.compile("\\b" + name + "=(\\S+)").matcher(CLASSES);
        for (String simple : entry.find() ? entry.group(1).split(",") : new String[0]) {
            String full = "org.apache.hadoop.hive.ql.udf." + (simple.startsWith("Generic") ? "generic." : "") + simple;
            if (Functions.class.getResource("/" + full.replace('.', '/') + ".class") != null) {
                return simple.startsWith("Generic")
                    ? (GenericUDF) Class.forName(full).getConstructor().newInstance()
                    : new GenericUDFBridge(name, false, full);
            }
        }
        throw new IllegalArgumentException("no class for the function " + name);
    }
}
